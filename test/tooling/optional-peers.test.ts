import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { optionalPackages } from '../../scripts/entries.js';

// Vite accepts a missing package only if it is a peer. An upper bound would block projects that have a newer version.
// kafkajs is the exception: the engine uses its internals, and it gets no new releases.
it('package.json lists each optional package as an optional peer dependency with a minimum version', () => {
  const { peerDependencies, peerDependenciesMeta } = JSON.parse(readFileSync('package.json', 'utf8'));
  expect(optionalPackages).toContain('yalps');
  expect(peerDependencies).toEqual(
    Object.fromEntries(
      optionalPackages.map((name) => [name, name === 'kafkajs' ? '2.2.4' : expect.stringMatching(/^>=[\d.]+$/)]),
    ),
  );
  for (const name of optionalPackages) expect(peerDependenciesMeta[name]).toEqual({ optional: true });
});
