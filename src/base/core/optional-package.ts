import { QuorateError } from './errors.js';
import { reasonOf } from './reason.js';

/** How Node.js, Bun, Deno and bundlers say that a module is not there. */
const NOT_FOUND = /MODULE_NOT_FOUND|cannot find (module|package)|could not (resolve|find)|failed to resolve/i;

/**
 * The error for an optional peer that did not load: with the command that installs it, or with the reason.
 *
 * Write the `import()` directly in a `try` block, and throw this from its `catch`. Only then do bundlers accept that the
 * package is not installed.
 *
 * @param user - what needs it, such as `a file in YAML`
 */
export function notLoaded(name: string, user: string, cause: unknown): QuorateError {
  const remedy = isNotInstalled(name, cause)
    ? `install it beside quorate: npm install ${name}`
    : `loading it failed: ${reasonOf(cause)}`;
  return new QuorateError('missing-package', `${user} needs the package ${name}; ${remedy}`, { cause });
}

/** Whether the error of an `import()` says that the package itself is missing. */
export function isNotInstalled(name: string, error: unknown): boolean {
  const reason = reasonOf(error);
  return NOT_FOUND.test(reason) && new RegExp(`['"]${name}['"/]`).test(reason);
}

/** The cause for {@link notLoaded} when the version is too old. Peer ranges would block projects that do not use the part. */
export function olderThan(name: string, version: string): Error {
  return new Error(`the installed version is older than ${version}; update it: npm install ${name}@latest`);
}

/** What a module exports. Some bundlers give a CommonJS module only as the default export. */
export function exportsOf<Exports extends object>(module: Exports): Exports {
  return Object.keys(module).join() === 'default' ? (module as { readonly default: Exports }).default : module;
}
