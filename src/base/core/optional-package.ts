import { QuorateError } from './errors.js';
import { reasonOf } from './reason.js';

/** How Node.js, Bun, Deno and bundlers say that a module is not there. */
const NOT_FOUND = /MODULE_NOT_FOUND|cannot find (module|package)|could not (resolve|find)|failed to resolve/i;

/**
 * Loads an optional peer. The caller writes the `import()`, so that bundlers see it.
 *
 * @param user - what needs it, such as `a file in YAML`
 * @throws QuorateError with code `missing-package`: with the command that installs it, or with the reason why it did not load
 */
export async function loadOptional<Exports extends object>(
  name: string,
  user: string,
  load: () => Promise<Exports>,
): Promise<Exports> {
  try {
    const module = await load();
    // Some bundlers give a CommonJS module only as the default export.
    return Object.keys(module).join() === 'default' ? (module as { readonly default: Exports }).default : module;
  } catch (cause) {
    const reason = reasonOf(cause);
    const isMissing = NOT_FOUND.test(reason) && new RegExp(`['"]${name}['"/]`).test(reason);
    const remedy = isMissing ? `install it beside quorate: npm install ${name}` : `loading it failed: ${reason}`;
    throw new QuorateError('missing-package', `${user} needs the package ${name}; ${remedy}`, { cause });
  }
}
