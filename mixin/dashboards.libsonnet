local selector = import 'selector.libsonnet';

// The keys whose texts contain PromQL.
local queryKeys = ['expr', 'query', 'definition'];

local withSelector(value, matchers, key='') =
  if std.isObject(value) then std.mapWithKey(function(key, inner) withSelector(inner, matchers, key), value)
  else if std.isArray(value) then [withSelector(inner, matchers, key) for inner in value]
  else if std.isString(value) && std.member(queryKeys, key) then selector.add(value, matchers)
  else value;

{
  local config = $._config,
  local dashboard(file) = withSelector(file, config.selector) {
    tags: config.dashboardTags,
    refresh: config.dashboardRefresh,
  },

  grafanaDashboards+:: {
    'redis-clusters-fleet.json': dashboard(import '../dashboards/fleet.json'),
    'redis-clusters-cluster.json': dashboard(import '../dashboards/cluster.json'),
    'redis-clusters-node.json': dashboard(import '../dashboards/node.json'),
  },
}
