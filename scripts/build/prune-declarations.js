/**
 * A step of the build. It deletes the declarations that no entry reaches. In the others, it makes each import name the
 * `.js` file, as in any published package: the compiler copies the sources' `.ts` extensions.
 */
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { COMMONJS_FOLDER, entries } from '../entries.js';

const RELATIVE_IMPORT = /(?<=(?:from |import |import\(|declare module )['"])(\.[^'"]*)\.ts(?=['"])/g;

const reached = new Set(entries.map(({ key }) => join(COMMONJS_FOLDER, `${key}.d.ts`)));
for (const file of reached) {
  const text = readFileSync(file, 'utf8');
  for (const [, path] of text.matchAll(RELATIVE_IMPORT)) reached.add(join(dirname(file), `${path}.d.ts`));
  writeFileSync(file, text.replace(RELATIVE_IMPORT, '$1.js'));
}
for (const file of globSync(`${COMMONJS_FOLDER}/**/*.d.ts`)) if (!reached.has(file)) rmSync(file);
