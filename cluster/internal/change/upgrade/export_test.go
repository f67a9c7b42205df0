package upgrade

// ParseSurvey reads the answer of script/upgrade_look.sh.
var ParseSurvey = parseSurvey
