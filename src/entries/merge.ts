/**
 * Conflict-free replicated data types (CRDTs): counters, registers, sets, maps of these, and Yjs and Automerge
 * documents. Several processes change a value without coordination, and all copies end up equal.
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
