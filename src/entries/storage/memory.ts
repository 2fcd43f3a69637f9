/**
 * A `Journal` in memory, for tests, simulations and what need not survive its process. Runs anywhere.
 *
 * @module storage/memory
 */
export { MemoryStore, MemoryJournal, type MemoryJournalOptions } from '../../io/storage/memory.js';
