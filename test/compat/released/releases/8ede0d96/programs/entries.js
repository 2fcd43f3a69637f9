// Every entry point can be imported, and has at run time each name that it had.
import { requireEntries } from '../../../program-support/entries.js';

await requireEntries(new URL('entries.txt', import.meta.url));
