/**
 * Serves the inspection of `quorate/inspect` on Node.js: by a server of its own, or as a listener of `node:http` and Express.
 *
 * @module inspect/node
 */
export { openInspection, type OpenInspection, type OpenInspectionOptions } from '../../tools/inspect/node/open.js';
export { inspectionListener } from '../../tools/inspect/node/listener.js';
export { disksPart, processPart } from '../../tools/inspect/node/parts.js';
