/**
 * Serves `quorate/inspect` on Node.js, as a standalone server or as a request listener for `node:http` and Express.
 *
 * @module inspect/node
 */
export { openInspection, type OpenInspection, type OpenInspectionOptions } from '../../tools/inspect/node/open.ts';
export { inspectionListener } from '../../tools/inspect/node/listener.ts';
export { disksPart, processPart } from '../../tools/inspect/node/parts.ts';
