/** What only the folders above this one need of it: no entry of the package. */
export { CHANGES } from './endpoints.js';
