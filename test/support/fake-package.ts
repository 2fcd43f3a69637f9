import { registerHooks } from 'node:module';
import { onTestFinished } from 'vitest';

/** Makes `import` load the given source in place of an installed package, until the test ends. */
export function fakePackage(name: string, source: string): void {
  const hooks = registerHooks({
    resolve(specifier, context, next) {
      const resolved = next(specifier, context);
      const isFaked = resolved.url.includes(`/node_modules/${name}/`);
      return isFaked ? { url: `data:text/javascript,${encodeURIComponent(source)}`, format: 'module' } : resolved;
    },
  });
  onTestFinished(() => hooks.deregister());
}
