/**
 * The version of this package. It is copied from `package.json`, because bundled code cannot read that file. A test
 * checks that the two match.
 */
export const VERSION = '2.0.0';
