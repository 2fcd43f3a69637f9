import { isBytes } from '../../../core/bytes.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { isMap, isSet } from '../../../core/realms.ts';
import type { Envelope } from './machine-model.ts';

/**
 * Renames nodes in plain data. It replaces every string that is a node id: in values, arrays, Sets, fields of objects,
 * and keys and values of Maps. It does not change ids inside longer strings or bytes, numbers that stand for nodes, or
 * the order of arrays.
 */
export type Rename = <T>(value: T) => T;

/**
 * Declares nodes of a {@link MachineModel} interchangeable, so that states that differ only in node ids are explored
 * once ("symmetry reduction": Ip and Dill, "Better Verification Through Symmetry", 1996). With n nodes this divides the
 * number of states by up to n!.
 *
 * The machines, `commands`, `mayFire`, `mayNotice`, `history`, `within` and the properties must treat all nodes of a
 * group alike. If a rule prefers one node (the lowest id wins a tie, the first node campaigns), states are missed. The
 * explorer checks symmetry for the initial states, for the steps from the first 1000 states, and then for every 64th
 * state. It does not check the properties for symmetry.
 *
 * Each function returns a copy of a value with the nodes renamed, and must not change its arguments. The default for
 * all is `rename`, which replaces strings that are ids. Write a function where that is not enough: to re-sort a list
 * that is ordered by id, or to convert numbers or strings derived from ids.
 */
export interface MachineSymmetry<Message, Output, Write, State, History> {
  /**
   * Groups of interchangeable nodes. Nodes that are not in a group are never renamed. At most 5040 permutations in
   * total.
   */
  readonly groups: readonly (readonly NodeId[])[];
  /** Renames the nodes in the state of a node whose old id is `id`. @defaultValue `rename(state)` */
  state?(state: State, rename: Rename, id: NodeId): State;
  /** Renames the nodes in a message. `envelope` has the old ids. @defaultValue `rename(message)` */
  message?(message: Message, rename: Rename, envelope: Envelope<Message>): Message;
  /** Renames the nodes in a pending output of a node whose old id is `id`. @defaultValue `rename(output)` */
  output?(output: Output, rename: Rename, id: NodeId): Output;
  /** Renames the nodes in a pending write of a node whose old id is `id`. @defaultValue `rename(write)` */
  write?(write: Write, rename: Rename, id: NodeId): Write;
  /** @defaultValue `rename(history)` */
  history?(history: History, rename: Rename): History;
}

/** Creates a {@link Rename} from a map of old ids to new ids. */
export function createRename(names: ReadonlyMap<NodeId, NodeId>): Rename {
  const name = (text: string): string => names.get(text) ?? text;
  const rename = (value: unknown): unknown => {
    if (typeof value === 'string') return name(value);
    if (typeof value !== 'object' || value === null || isBytes(value)) return value;
    if (Array.isArray(value)) return reuseIfUnchanged(value, value.map(rename), value);
    if (isSet(value)) return new Set(Array.from(value, rename));
    if (isMap(value)) return new Map(Array.from(value, ([key, item]) => [rename(key), rename(item)]));
    const [fields, parts] = [Object.keys(value), Object.values(value)];
    const [newFields, newParts] = [fields.map(name), parts.map(rename)];
    if (reuseIfUnchanged(fields, newFields, null) === null && reuseIfUnchanged(parts, newParts, null) === null)
      return value;
    return Object.fromEntries(newFields.map((field, i) => [field, newParts[i]]));
  };
  return rename as Rename;
}

/**
 * Returns `otherwise` if the two arrays have identical items, and `after` if they differ. This lets the caller reuse a
 * value that renaming did not change.
 */
function reuseIfUnchanged<T>(
  before: readonly unknown[],
  after: readonly unknown[],
  otherwise: T,
): T | readonly unknown[] {
  return before.every((item, i) => item === after[i]) ? otherwise : after;
}
