/** The version of this package, as in `package.json`: a bundle cannot read that file. A test compares the two. */
export const VERSION = '0.4.0';
