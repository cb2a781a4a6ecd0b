/** The most urgent group comes first. */
export const attentionGroups = ['open', 'acknowledged', 'earlier'] as const;

export type AttentionGroup = (typeof attentionGroups)[number];
