import { unlessThrown } from '../../../base/core/returned.js';

/**
 * Where keys are in the tree of ZooKeeper: `a/b` is the node `+a/=b`. A node that lives with a session cannot have others below it, so a key
 * and those that begin with it are apart. ZooKeeper refuses some characters and the names `.` and `..`.
 */
export class Paths {
  /** The node above all others. */
  readonly root: string;

  /** A node that is written to learn the present revision. */
  readonly now: string;

  constructor(root: string) {
    this.root = root;
    this.now = `${root}/now`;
  }

  /** The node of a key. */
  value(key: string): string {
    const { folder, name } = split(key);
    return `${this.folder(folder)}/=${encodeURIComponent(name)}`;
  }

  /** The node above all keys that begin with a text, which is empty or ends with a slash. */
  folder(begin: string): string {
    const names = begin.split('/').slice(0, -1);
    return this.root + names.map((name) => `/+${encodeURIComponent(name)}`).join('');
  }
}

/** A key, or the beginning of keys, as all up to the last slash, and the rest. */
export function split(key: string): { readonly folder: string; readonly name: string } {
  const end = key.lastIndexOf('/') + 1;
  return { folder: key.slice(0, end), name: key.slice(end) };
}

/** What a node below a folder is: a value, or a folder of others. `null` for what is not of a store. */
export function readName(node: string): { readonly isFolder: boolean; readonly name: string } | null {
  const isFolder = node.startsWith('+');
  if (!isFolder && !node.startsWith('=')) return null;
  return unlessThrown(() => ({ isFolder, name: decodeURIComponent(node.slice(1)) })) ?? null;
}
