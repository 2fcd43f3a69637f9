/** The commit of the latest release. */
export const LATEST: string;

/** The releases by their commits, from the oldest to the latest. */
export const RELEASES: Readonly<Record<string, object>>;

/** A path inside the folder of a release. */
export function releasePath(release: string, ...path: string[]): string;
