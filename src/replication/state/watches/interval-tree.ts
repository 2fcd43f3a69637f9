/** An interval tree, with which a member finds the watched queries whose key ranges contain a changed key. */
import { isBefore, type StateKey } from '../collections/keys.ts';

/** A range of keys, with an inclusive start and an exclusive end, and its value. */
export interface Span<Item> {
  readonly from: StateKey;
  readonly to: StateKey;
  readonly item: Item;
  /** Orders spans that have the same start. */
  readonly number: number;
  /** The highest `to` in this subtree. */
  maxEnd: StateKey;
  left: Span<Item> | null;
  right: Span<Item> | null;
}

type Tree<Item> = Span<Item> | null;

/**
 * Finds the ranges that contain a key, in O(log n) for each. A treap ordered by `from`, in which each node stores the
 * highest `to` of its subtree.
 */
export class IntervalTree<Item> {
  #root: Tree<Item> = null;
  #count = 0;

  /** Adds a range, and returns a handle for {@link delete}. */
  add(from: StateKey, to: StateKey, item: Item): Span<Item> {
    const span = { from, to, item, number: ++this.#count, maxEnd: to, left: null, right: null };
    const [lower, higher] = split(this.#root, span);
    this.#root = join(join(lower, span), higher);
    return span;
  }

  delete(span: Span<Item>): void {
    this.#root = without(this.#root, span);
  }

  /** Appends the items of all ranges that contain `key` to `found`. */
  find(key: StateKey, found: Item[], tree = this.#root): void {
    for (; tree !== null && isBefore(key, tree.maxEnd); tree = tree.right) {
      this.find(key, found, tree.left);
      if (isBefore(key, tree.from)) return;
      if (isBefore(key, tree.to)) found.push(tree.item);
    }
  }
}

function precedes<Item>(a: Span<Item>, b: Span<Item>): boolean {
  return isBefore(a.from, b.from) || (!isBefore(b.from, a.from) && a.number < b.number);
}

/** A pseudo-random but deterministic treap priority. */
function priorityOf({ number }: Span<unknown>): number {
  const mixed = Math.imul(number ^ (number >>> 16), 0x85eb_ca6b);
  return Math.imul(mixed ^ (mixed >>> 13), 0xc2b2_ae35) >>> 0;
}

function withChildren<Item>(node: Span<Item>, left: Tree<Item>, right: Tree<Item>): Span<Item> {
  node.left = left;
  node.right = right;
  node.maxEnd = node.to;
  for (const child of [left, right])
    if (child !== null && isBefore(node.maxEnd, child.maxEnd)) node.maxEnd = child.maxEnd;
  return node;
}

function split<Item>(tree: Tree<Item>, at: Span<Item>): [Tree<Item>, Tree<Item>] {
  if (tree === null) return [null, null];
  const isLower = precedes(tree, at);
  const [lower, higher] = split(isLower ? tree.right : tree.left, at);
  return isLower ? [withChildren(tree, tree.left, lower), higher] : [lower, withChildren(tree, higher, tree.right)];
}

function join<Item>(lower: Tree<Item>, higher: Tree<Item>): Tree<Item> {
  if (lower === null || higher === null) return lower ?? higher;
  if (priorityOf(lower) > priorityOf(higher)) return withChildren(lower, lower.left, join(lower.right, higher));
  return withChildren(higher, join(lower, higher.left), higher.right);
}

function without<Item>(tree: Tree<Item>, span: Span<Item>): Tree<Item> {
  if (tree === null) return null;
  if (tree === span) return join(tree.left, tree.right);
  if (precedes(tree, span)) return withChildren(tree, tree.left, without(tree.right, span));
  return withChildren(tree, without(tree.left, span), tree.right);
}
