// Stryker runs the tests in a worker thread, which refuses the V8 flags of the main configuration.
import { readFileSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { entries } from '../../../scripts/entries.js';
import { suiteOfFile } from '../../support/suites.ts';

const include = JSON.parse(readFileSync(process.env['MUTATION_TESTS']!, 'utf8')) as string[];

/** A mutant's run ends at its first failure, so start with files that caught the previous mutant, then the fastest. */
class LikelyFailuresFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rankOf = ({ moduleId }: TestSpecification): number => {
      const last = this.ctx.cache.getFileTestResults(`:${relative(this.ctx.config.root, moduleId)}`);
      return last?.failed === true ? -1 : (last?.duration ?? 0);
    };
    return files.toSorted((a, b) => rankOf(a) - rankOf(b));
  }
}

export default defineConfig({
  cacheDir: '.vite',
  resolve: {
    alias: entries.map(({ name, source }) => ({ find: new RegExp(`^${name}$`), replacement: resolve(source) })),
  },
  test: {
    include,
    env: { TEST_SERVERS: include.every((file) => suiteOfFile(file) === 'quick') ? 'hidden' : 'required' },
    setupFiles: ['test/support/setup.ts'],
    sequence: { sequencer: LikelyFailuresFirst },
    execArgv: ['--disable-warning=QuorateWarning'],
    isolate: false,
    testTimeout: 120_000,
    hookTimeout: 60_000,
    expect: { poll: { timeout: 30_000 } },
  },
});
