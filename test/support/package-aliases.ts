/** Decides which modules the names of packages stand for in tests. */
import { registerHooks } from 'node:module';

const MANIFEST = new URL('../../package.json', import.meta.url).href;

/** Set by `npm run test:versions`: the URL of another version of a package, by its name. */
const replaced = new URLSearchParams(process.env['TEST_PACKAGES']);

registerHooks({
  // `quorate` is this package even in a folder that has its own manifest, such as `bench`.
  resolve: (specifier, context, next) =>
    /^quorate(\/|$)/.test(specifier)
      ? next(specifier, { ...context, parentURL: MANIFEST })
      : next(replaced.get(specifier) ?? specifier, context),
});
