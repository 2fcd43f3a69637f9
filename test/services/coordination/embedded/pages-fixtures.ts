import { PAGE_BYTES } from '../../../../src/services/coordination/embedded/pages.js';

/** With a key of one letter, two of these fill a page. */
export const HALF = 'x'.repeat(PAGE_BYTES / 2 - 101);
