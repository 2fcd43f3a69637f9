/**
 * The rules that the machines of replicated logs share, whatever protocol agrees on the log. No entry of the package: only
 * protocols import it.
 */
export { ApplyRules } from './applying.js';
export { knownJournal, noteAnswer } from './admission.js';
export type { Identities, Introduction, IntroductionReply } from './admission.js';
export { bytes, count, identity, nodeId, parseFields, parseKind, parseList, truth } from './fields.js';
export type { Fields, Kinds, Parse } from './fields.js';
export { ENTRY_OVERHEAD_BYTES, fittingOf, payloadBytes } from './entry-size.js';
export { decodeEntryData, encodeEntryData, kindOfEntry, LogCodec, typeOfEntry } from './log-codec.js';
export { honourOldLease, leaseHolds, noteRound } from './lease.js';
export type { AskedRead, PendingRead, ReadingState, SentRound } from './reading.js';
export { ReadRules } from './reads.js';
export { firstToKeep, RECENT_BYTES } from './retention.js';
export type { LogMachineState } from './state.js';
export { takeEffects, takeIn } from './turn.js';
export type { EffectsInTheMaking, TurnRules } from './turn.js';
