/**
 * Values that several processes change at once, without asking each other, and that end up equal everywhere: counters, registers, sets,
 * maps of these, and documents of Yjs and Automerge. Also known as conflict-free replicated data types (CRDTs).
 *
 * @module merge
 */
export { MergeState, type MergedData, type MergeShape, type MergeStateOptions } from '../replication/merge/state.js';
export { counter, growingCounter, type MergedCounter } from '../replication/merge/types/counter.js';
export { document, type MergedDocument, type MergeUpdates } from '../replication/merge/types/document.js';
export { map, type MergedMap } from '../replication/merge/types/map.js';
export { multiRegister, type MergedMultiRegister } from '../replication/merge/types/multi-register.js';
export { register, type MergedRegister } from '../replication/merge/types/register.js';
export { set, type MergedSet } from '../replication/merge/types/set.js';
export type { MergeType } from '../replication/merge/types/type.js';
