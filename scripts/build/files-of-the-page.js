import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

/**
 * Inlines the static files of the `quorate/inspect` page, so that the bundle does not read them from disk.
 *
 * @type {NonNullable<import('tsup').Options['esbuildPlugins']>[number]}
 */
export const filesOfThePage = {
  name: 'files-of-the-page',
  setup(build) {
    build.onLoad({ filter: /[\\/]src[\\/]tools[\\/]inspect[\\/]page[\\/]files\.ts$/ }, ({ path }) => ({
      loader: 'ts',
      contents: readFileSync(path, 'utf8')
        .replace(/^import .* from 'node:fs';$/m, '')
        .replace(/^const read = .*$/m, '')
        .replace(/\bread\('(.*)'\)/g, (_, name) => JSON.stringify(readFileSync(resolve(dirname(path), name), 'utf8'))),
    }));
  },
};
