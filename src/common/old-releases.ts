import { oldestClusterRelease } from './version.ts';

type Tags = Readonly<Record<string, string>>;

/** Returns the first two numbers of a release as a single one, so that releases can be compared. */
const lineOf = (release: string): number => {
  const [major, minor] = release.split('.').map(Number);
  return (major ?? 0) * 1_000 + (minor ?? 0);
};

/** Whether the release in the tags of a node is too old for this cluster. */
export const hasOldRelease = (tags: Tags): boolean =>
  tags.version !== undefined && lineOf(tags.version) < lineOf(oldestClusterRelease);

/**
 * Explains why a node must not exchange messages with the nodes of this cluster. Null if its release is new enough. The
 * text is logged by this node and by the refused one.
 */
export const describeOldRelease = ({ name, tags }: { readonly name: string; readonly tags: Tags }): string | null =>
  hasOldRelease(tags)
    ? `release ${tags.version} on node ${name} is too old for this cluster: install release ${oldestClusterRelease} there first`
    : null;
