import { QuorateError } from './errors.js';
import { reasonOf } from './reason.js';

/** Matches the "module not found" errors of Node.js, Bun, Deno and bundlers. */
const NOT_FOUND = /MODULE_NOT_FOUND|cannot find (module|package)|could not (resolve|find)|failed to resolve/i;

/**
 * Creates the error for an optional peer dependency that failed to load. The message gives the install command, or the
 * reason.
 *
 * Write the `import()` directly in a `try` block, and throw this from its `catch`. Only then do bundlers accept that
 * the package is not installed.
 *
 * @param feature - the feature that needs the package, such as `a YAML file`
 */
export function missingPackageError(name: string, feature: string, cause: unknown): QuorateError {
  const remedy = isNotInstalled(name, cause)
    ? `install it beside quorate: npm install ${name}`
    : `loading it failed: ${reasonOf(cause)}`;
  return new QuorateError('missing-package', `${feature} needs the package ${name}; ${remedy}`, { cause });
}

/** Whether the error of an `import()` says that the package itself is missing. */
export function isNotInstalled(name: string, error: unknown): boolean {
  const reason = reasonOf(error);
  return NOT_FOUND.test(reason) && new RegExp(`['"]${name}['"/]`).test(reason);
}

/**
 * The cause to pass to {@link missingPackageError} if the installed version is too old. Versions are checked at run
 * time, because a version range in `peerDependencies` would also block installation in projects that do not use the
 * feature.
 */
export function outdatedVersionError(name: string, version: string): Error {
  return new Error(`the installed version is older than ${version}; update it: npm install ${name}@latest`);
}

/** Returns a module's exports. Some bundlers expose a CommonJS module only as the default export. */
export function exportsOf<Exports extends object>(module: Exports): Exports {
  return Object.keys(module).join() === 'default' ? (module as { readonly default: Exports }).default : module;
}
