// Each name that this release added is there at run time.
import { requireEntries } from '../../../program-support/entries.js';

await requireEntries(new URL('entries.txt', import.meta.url));
