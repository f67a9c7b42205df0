// Package pacemaker has the node tests whose clusters run Pacemaker.
package pacemaker
