/**
 * The last step of the build. It makes each entry's declarations reference the platform types they need, so that they
 * compile without a special `lib` or `@types/node`. The declarations of the ES modules re-export those of the CommonJS
 * build, so that a class is the same type in both.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';
import { COMMONJS_FOLDER, entries } from '../entries.js';

const PLATFORM = `${COMMONJS_FOLDER}/platform.d.ts`;

writeFileSync(
  PLATFORM,
  `/// <reference lib="es2024.promise" />
/// <reference lib="esnext.disposable" />

// These merge with the types of the DOM or of Node.js, and stand in for them in a project that has neither.
interface AbortController {}
interface AbortSignal {}
interface Request {}
interface RequestInit {}
interface Response {}
interface URL {}
`,
);

for (const { key } of entries) {
  const file = `${COMMONJS_FOLDER}/${key}.d.ts`;
  const path = posix.relative(posix.dirname(file), PLATFORM);
  writeFileSync(file, `/// <reference path="${path}" />\n${readFileSync(file, 'utf8')}`);
  const root = '../'.repeat(key.split('/').length);
  writeFileSync(`dist/${key}.d.ts`, `export * from '${root}${COMMONJS_FOLDER}/${key}.js';\n`);
}
