/** The entry point that the hosted database tests bundle. */
export { openApp } from '../../../src/entries/app.ts';
export { openDatabase } from '../../../src/tools/cli/transactions/load.ts';
