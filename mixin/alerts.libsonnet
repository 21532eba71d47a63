local selector = import 'selector.libsonnet';

local groups = (import '../alerts/prometheusrule.json').spec.groups;

// Where a threshold is in the expression of its alert.
local places = {
  findingsDropped: { alert: 'RedisClusterFindingsDropped', text: '(rediscluster_findings_dropped) > %s', default: 0 },
  pollsOverrun: { alert: 'RedisClusterPollsOverrun', text: 'polls_overrun_total[15m]) > %s', default: 5 },
  pollsPanicked: { alert: 'RedisClusterFrameStale', text: 'polls_panicked_total[15m]) > %s', default: 3 },
};

local alertNames = [rule.alert for group in groups for rule in group.rules];

// Fails on a misspelt name, which would otherwise change nothing.
local areKnown(key, names, known) =
  local unknown = [name for name in names if !std.member(known, name)];
  assert unknown == [] : '%s: there is no %s' % [key, std.join(', ', unknown)];
  true;

{
  local config = $._config,

  assert areKnown('disabledAlerts', config.disabledAlerts, alertNames),
  assert areKnown('alerts', std.objectFields(config.alerts), alertNames),
  assert areKnown('thresholds', std.objectFields(config.thresholds), std.objectFields(places)),

  local withThresholds(rule) = std.foldl(
    function(rule, name)
      local place = places[name];
      local found = place.text % std.toString(place.default);
      if rule.alert != place.alert then rule
      else
        assert std.length(std.findSubstr(found, rule.expr)) == 1 : 'no "%s" in %s' % [found, place.alert];
        rule { expr: std.strReplace(rule.expr, found, place.text % std.toString(config.thresholds[name])) },
    std.objectFields(places),
    rule
  ),

  local withSelector(rule) = rule {
    expr: selector.add(rule.expr, config.selector),
    annotations: std.mapWithKey(function(_, text) selector.add(text, config.selector), rule.annotations),
  },

  local withDashboard(rule) = if config.grafanaUrl == '' then rule else rule {
    annotations+: { dashboard_url: std.rstripChars(config.grafanaUrl, '/') + (import '../alerts/chart-routes.json').dashboardPath },
  },

  local withChanges(rule) =
    // An object of its own, so that `+:` works in the configuration.
    ({ [rule.alert]: rule } + config.alerts)[rule.alert],

  local isEnabled(rule) = !std.member(config.disabledAlerts, rule.alert),

  prometheusAlerts+:: {
    groups+: [
      group { rules: [withChanges(withDashboard(withSelector(withThresholds(rule)))) for rule in group.rules if isEnabled(rule)] }
      for group in groups
    ],
  },
}
