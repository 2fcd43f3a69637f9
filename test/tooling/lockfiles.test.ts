import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

interface Lockfile {
  readonly packages: Record<string, { readonly resolved?: string; readonly engines?: { readonly node?: string } }>;
}

interface Manifest {
  readonly dependencies: Record<string, string>;
  readonly devDependencies?: Record<string, string>;
  readonly overrides?: Record<string, string>;
}

function read<T>(file: string): T {
  return JSON.parse(readFileSync(file, 'utf8')) as T;
}

describe.each([
  '',
  'bench/',
  'test/e2e/orms/',
  'test/e2e/frameworks/',
  'test/e2e/custom-transports/',
  ...readdirSync('test/e2e/consumers/projects').map((name) => `test/e2e/consumers/projects/${name}/`),
  'test/stress/mutation/stryker/',
])('the lockfile of ./%s', (folder) => {
  const { packages } = read<Lockfile>(`${folder}package-lock.json`);

  it('contains no registry URLs, so that installs use the configured registry', () => {
    expect(Object.values(packages).filter(({ resolved }) => resolved !== undefined)).toEqual([]);
  });

  // Prisma's CLI depends on a package that needs a newer Node.js, but does not load it to generate a client.
  if (folder === 'test/e2e/orms/') return;

  it('has no package that requires a Node.js major version above 20', () => {
    const needsNewer = ({ engines }: Lockfile['packages'][string]): boolean =>
      /^\s*>=?\s*2[1-9](?!.*\^20)/.test(engines?.node ?? '');
    expect(Object.keys(packages).filter((name) => needsNewer(packages[name]!))).toEqual([]);
  });
});

it('dependencies have exact versions, and rollup is pinned to a version that installs everywhere', () => {
  const { dependencies, devDependencies, overrides } = read<Manifest>('package.json');
  const bench = read<Manifest>('bench/package.json');
  for (const version of Object.values({ ...dependencies, ...devDependencies, ...bench.dependencies }))
    expect(version).toMatch(/^(npm:[a-z]+@)?\d+\.\d+\.\d+$/);
  expect(overrides).toEqual({ rollup: '4.60.0' });
});
