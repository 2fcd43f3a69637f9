/** Writes the error codes guide: `npm run docs:errors`. */
import { writeFileSync } from 'node:fs';
import { errorsPage, PAGE } from './errors-page.ts';

writeFileSync(PAGE, await errorsPage());
