export { VERSION } from '../../base/core/version.js';
