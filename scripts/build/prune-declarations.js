/**
 * A step of the build. It deletes the declarations that no entry reaches. In the others, it makes each import name the
 * `.js` file, as in any published package: the compiler copies the sources' `.ts` extensions. It also
 * declares each `@internal` constructor as protected, since a class without any would seem to have a public one.
 */
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import ts from 'typescript';
import { COMMONJS_FOLDER, entries } from '../entries.js';

const RELATIVE_IMPORT = /(?<=(?:from |import |import\(|declare module )['"])(\.[^'"]*)\.ts(?=['"])/g;

/** @param {string} text */
const classesIn = (text) =>
  ts.createSourceFile('file.ts', text, ts.ScriptTarget.Latest).statements.filter(ts.isClassDeclaration);

/** @param {ts.ClassDeclaration} declaration */
const hasConstructor = ({ members }) => members.some(ts.isConstructorDeclaration);

/** @param {string} text - a declaration file @param {string} source - the file that it was compiled from */
function withHiddenConstructors(text, source) {
  if (!source.includes('@internal')) return text;
  const names = classesIn(source)
    .filter(hasConstructor)
    .map(({ name }) => name?.text);
  const stripped = classesIn(text).filter((one) => names.includes(one.name?.text) && !hasConstructor(one));
  // Edit from the end, so that earlier positions stay valid.
  for (const { members } of stripped.reverse())
    text = `${text.slice(0, members.pos)}\n    protected constructor();${text.slice(members.pos)}`;
  return text;
}

const reached = new Set(entries.map(({ key }) => join(COMMONJS_FOLDER, `${key}.d.ts`)));
for (const file of reached) {
  const text = readFileSync(file, 'utf8');
  for (const [, path] of text.matchAll(RELATIVE_IMPORT)) reached.add(join(dirname(file), `${path}.d.ts`));
  const source = readFileSync(join('src', relative(COMMONJS_FOLDER, file).replace(/\.d\.ts$/, '.ts')), 'utf8');
  writeFileSync(file, withHiddenConstructors(text, source).replace(RELATIVE_IMPORT, '$1.js'));
}
for (const file of globSync(`${COMMONJS_FOLDER}/**/*.d.ts`)) if (!reached.has(file)) rmSync(file);
