import { AsyncLocalStorage } from 'node:async_hooks';

/** @type {Set<AsyncLocalStorage<unknown>>} */
const enabled = new Set();

// Newer versions of Node.js have neither this method nor the cost.
const enable = /** @type {(() => void) | undefined} */ (Reflect.get(AsyncLocalStorage.prototype, '_enable'));
if (enable !== undefined) Reflect.set(AsyncLocalStorage.prototype, '_enable', trackAndEnable);

/** @this {AsyncLocalStorage<unknown>} */
function trackAndEnable() {
  enabled.add(this);
  enable?.call(this);
}

/**
 * Disables the storages that earlier files of this worker left enabled, for example with a handler that never returns.
 * Each slows all promises, so that tests in virtual time take many times as long.
 */
export function disableAsyncStorages() {
  for (const storage of enabled) storage.disable();
  enabled.clear();
}
