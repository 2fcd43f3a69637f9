/**
 * A `Journal` in memory, for tests, simulations and data that need not survive a restart. Runs anywhere.
 *
 * @module storage/memory
 */
export { MemoryStore, MemoryJournal, type MemoryJournalOptions } from '../../storage/memory.ts';
