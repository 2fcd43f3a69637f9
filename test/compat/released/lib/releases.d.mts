/** The commit of the latest release. */
export const LATEST: string;
