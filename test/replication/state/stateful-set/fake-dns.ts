import dns, { type LookupOptions } from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';

/** The headless Service of the tests. */
export const DOMAIN = 'app.svc.test';

type Done = (error: Error | null, ...found: unknown[]) => void;

/** Patches `dns.lookup` to resolve pod names with `addressOf`. Returns a function that restores it. */
export function resolvePodsBy(addressOf: (pod: string) => string | undefined): () => void {
  const real = dns.lookup;
  const lookup = (name: string, options: LookupOptions, done: Done): void => {
    if (!name.endsWith(`.${DOMAIN}`)) return real(name, options, done);
    const address = addressOf(name.slice(0, -DOMAIN.length - 1));
    const missing = Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: 'ENOTFOUND' });
    if (address === undefined) process.nextTick(done, missing);
    else process.nextTick(done, null, options.all === true ? [{ address, family: 4 }] : address, 4);
  };
  const use = (given: unknown): void => {
    Object.assign(dns, { lookup: given });
    syncBuiltinESMExports();
  };
  use(lookup);
  return () => use(real);
}
