import { resolve } from 'node:path';
import { runInNewContext } from 'node:vm';
import { build } from 'esbuild';
import { beforeAll, describe, expect, it } from 'vitest';
import { optionalPackages } from '../../scripts/entries.js';
import { filesOfThePage } from '../../scripts/build/files-of-the-page.js';
import type * as utf8 from '../../src/base/core/utf8.ts';
import * as calls from './first-calls.ts';
import { portable } from './portable-entries.ts';

/** The globals that the package uses and jsdom provides. */
const GLOBALS =
  'AbortController AbortSignal URL atob btoa clearInterval clearTimeout crypto performance queueMicrotask setInterval setTimeout';

let inside: typeof calls & typeof utf8 & Record<string, unknown>;

beforeAll(async () => {
  const contents = [
    ...portable.map(({ source, name }) => `export * as '${name}' from './${source}';`),
    `export * from './test/tooling/first-calls.ts';`,
    `export * from './src/base/core/utf8.ts';`,
  ].join('\n');
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: resolve('.') },
    bundle: true,
    write: false,
    target: 'es2022',
    globalName: 'bundle',
    external: optionalPackages,
    plugins: [filesOfThePage],
  });
  const globals = Object.fromEntries(GLOBALS.split(' ').map((name) => [name, Reflect.get(globalThis, name)]));
  inside = runInNewContext(`${outputFiles[0]!.text}; bundle`, globals);
});

describe('in another realm, with only the globals of jsdom', () => {
  it('every portable entry loads', () => {
    expect(portable.filter(({ name }) => !(name in inside))).toEqual([]);
  });

  it('hashing, detectors, ids and balancers return the same results as in Node.js', async () => {
    const bytes = Uint8Array.of(1, 2, 200);
    expect(await inside.localResults(bytes)).toEqual(await calls.localResults(bytes));
  });

  it.each(['RaftNode', 'MultiPaxosNode'] as const)(
    '%s accepts commands and packets created in the outer realm',
    async (kind) => {
      expect(await inside.replicate(kind, (bytes) => Buffer.from(bytes))).toBe(1);
    },
  );

  it.each(['', '100%41 +\0\n', 'é€😀', '\uFEFFmark', '\uD83D alone \uDE00'])(
    'encodes and decodes %j as UTF-8 exactly as Node.js does',
    (text) => {
      const bytes = new TextEncoder().encode(text);
      expect([...inside.encoder.encode(text)]).toEqual([...bytes]);
      for (const options of [{}, { fatal: true }, { ignoreBOM: true }])
        expect(inside.createDecoder(options).decode(bytes)).toBe(new TextDecoder('utf-8', options).decode(bytes));
    },
  );

  it.each(['ff', 'e282', 'c080', 'eda080'])('replaces the invalid UTF-8 %s, or throws with `fatal`', (hex) => {
    const bytes = Buffer.from(`61${hex}c3a9`, 'hex');
    expect(inside.decoder.decode(bytes)).toMatch(/^a\uFFFD+é$/);
    expect(() => inside.createDecoder({ fatal: true }).decode(bytes)).toThrow();
  });
});
