/**
 * Conflict-free replicated data types (CRDTs): counters, registers, sets, maps of these, and Yjs and Automerge
 * documents. Several processes change a value without coordination, and all copies end up equal.
 *
 * @module merge
 */
export { MergeState, type MergedData, type MergeShape, type MergeStateOptions } from '../replication/merge/state.ts';
export { counter, growingCounter, type MergedCounter } from '../replication/merge/types/counter.ts';
export { document, type MergedDocument, type MergeUpdates } from '../replication/merge/types/document.ts';
export { map, type MergedMap } from '../replication/merge/types/map.ts';
export { multiRegister, type MergedMultiRegister } from '../replication/merge/types/multi-register.ts';
export { register, type MergedRegister } from '../replication/merge/types/register.ts';
export { set, type MergedSet } from '../replication/merge/types/set.ts';
export type { MergeType } from '../replication/merge/types/type.ts';
