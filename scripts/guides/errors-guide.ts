/** Writes the error codes guide: `npm run docs:errors`. */
import { writeFileSync } from 'node:fs';
import { errorsPage, PAGE } from './errors-page.js';

writeFileSync(PAGE, await errorsPage());
