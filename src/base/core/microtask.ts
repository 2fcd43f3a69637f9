const RESOLVED = /* @__PURE__ */ Promise.resolve();

/** Like `queueMicrotask`, but three times as fast in Node.js. */
export function inMicrotask(callback: () => void): void {
  void RESOLVED.then(callback);
}
