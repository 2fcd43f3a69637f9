import { QuorateError } from './errors.ts';
import { isObject } from './is-object.ts';
import { reasonOf } from './reason.ts';

/** Matches the "module not found" errors of Node.js, Bun, Deno and bundlers. */
const NOT_FOUND = /MODULE_NOT_FOUND|cannot find (module|package)|could not (resolve|find)|failed to resolve/i;

class EmptyModuleError extends Error {}

/**
 * Creates the error for an optional peer dependency that failed to load. The message gives the install command, or the
 * reason.
 *
 * Write the `import()` directly in a `try` block, and throw this from its `catch`. Only then do bundlers accept that
 * the package is not installed. Pass the module through {@link requireInstalled} or {@link exportsOf}.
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
  if (error instanceof EmptyModuleError) return true;
  const reason = reasonOf(error);
  return NOT_FOUND.test(reason) && new RegExp(`['"]${name}['"/]`).test(reason);
}

/**
 * The cause to pass to {@link missingPackageError} if the installed version is too old. Only npm enforces the
 * ranges in `peerDependencies`; other package managers merely warn.
 */
export function outdatedVersionError(name: string, version: string): Error {
  return new Error(`the installed version is older than ${version}; update it: npm install ${name}@latest`);
}

/**
 * Returns an imported module. Some bundlers replace a package that is not installed with an empty module.
 *
 * @throws an error that {@link isNotInstalled} accepts, if the module exports nothing
 */
export function requireInstalled<Module extends object>(module: Module): Module {
  if (isEmpty(module)) throw new EmptyModuleError('the package was replaced with an empty module');
  return module;
}

/** Ignores the properties that loaders add when they convert between CommonJS and ES modules. */
function isEmpty(exported: unknown): boolean {
  if (!isObject(exported)) return typeof exported !== 'function';
  const keys = Object.keys(exported);
  const isWrapper = keys.every((key) => ['default', 'module.exports', '__esModule'].includes(key));
  return isWrapper && isEmpty(Reflect.get(exported, 'default'));
}

/**
 * Returns a module's exports, after {@link requireInstalled} has checked it. Some bundlers expose a CommonJS module
 * only as the default export.
 */
export function exportsOf<Exports extends object>(module: Exports): Exports {
  return Object.keys(requireInstalled(module)).join() === 'default'
    ? (module as { readonly default: Exports }).default
    : module;
}
