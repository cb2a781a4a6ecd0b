/** The first message to a process of agents. */
export interface AgentsOrder {
  /** The names of the agents, each with the token with which it registers. */
  readonly agents: readonly { readonly name: string; readonly token: string }[];
  /** Each ends in a slash. */
  readonly urls: readonly string[];
}

/** What has happened to an agent. Times are Unix times. */
export type AgentEvent = { readonly agent: string; readonly atMs: number } & (
  | { readonly type: 'connected'; readonly url: string }
  /** A leader has asked for the agent's report. It sends work as soon as it has that. */
  | { readonly type: 'attached'; readonly term: number }
  | { readonly type: 'started'; readonly job: string; readonly scheduledAtMs: number }
);
