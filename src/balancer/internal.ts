/** What only the folders above this one need of it: no entry of the package. */
export { reasonForNone, skipsInvalid, USE_ENDPOINTS } from './endpoints/check-endpoints.js';
export { TwoChoicesByWeight } from './two-choices-by-weight.js';
