import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

interface LockedPackage {
  readonly resolved?: string;
}

interface Lockfile {
  readonly packages: Record<string, LockedPackage>;
}

interface Manifest {
  readonly dependencies: Record<string, string>;
  readonly devDependencies?: Record<string, string>;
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
});

it('dependencies have exact versions', () => {
  const { dependencies, devDependencies } = read<Manifest>('package.json');
  const bench = read<Manifest>('bench/package.json');
  for (const version of Object.values({ ...dependencies, ...devDependencies, ...bench.dependencies }))
    expect(version).toMatch(/^(npm:[a-z]+@)?\d+\.\d+\.\d+$/);
});
