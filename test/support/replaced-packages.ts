/** Lets `npm run test:versions` replace packages with other versions. `TEST_PACKAGES` has a URL for each name. */
import { registerHooks } from 'node:module';

const replaced = new URLSearchParams(process.env['TEST_PACKAGES']);

if (replaced.size > 0)
  registerHooks({ resolve: (specifier, context, next) => next(replaced.get(specifier) ?? specifier, context) });
