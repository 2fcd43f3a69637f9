/**
 * Branches whose work ends prepared in a database. They can be confirmed at the same time, and again at no harm. Copies of a branch are not here: they
 * may do something else.
 */
export const preparedBranches = new WeakSet<object>();
