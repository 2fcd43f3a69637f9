/** For the folders above this one. Apart from `internal.ts`, since whoever imports it has `eventemitter3` in the bundle. */
export { Emitter, type NodeEmitter } from './driver/emitter.js';
